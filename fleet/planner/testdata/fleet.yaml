currency: EUR
worth: 0.6
masters: 3
roles:
  - {name: application, wanted: 60, within: 350}
  - {name: platform, within: 400, at_least: 2}
sites:
  - {name: Amsterdam, rent: 160, price: {application: 10, platform: 25}, now: [application, platform], master: leads}
  - {name: London, rent: 160, price: {application: 10, platform: 25}, now: [application], master: now}
  - {name: Frankfurt, rent: 160, price: {application: 10, platform: 25}}
  - {name: Paris, rent: 120, price: {application: 10, platform: 25}, now: [application], master: now}
  - {name: Madrid, rent: 220, price: {application: 10, platform: 25}}
  - {name: Warsaw, rent: 240, price: {application: 10, platform: 25}}
  - {name: Istanbul, rent: 140, price: {application: 10, platform: 25}}
  - {name: Moscow, rent: 160, price: {application: 10, platform: 25}}
  - {name: Dubai, rent: 160, price: {application: 10, platform: 25}}
  - {name: Pune, rent: 160, price: {application: 10, platform: 25}}
  - {name: Singapore, rent: 220, price: {application: 10, platform: 25}}
  - {name: HongKong, rent: 200, price: {application: 10, platform: 25}}
  - {name: Tokyo, rent: 160, price: {application: 10, platform: 25}}
  - {name: Sydney, rent: 240, price: {application: 10, platform: 25}}
  - {name: Johannesburg, rent: 140, price: {application: 10, platform: 25}}
  - {name: Lagos, rent: 220, price: {application: 10, platform: 25}}
  - {name: Nairobi, rent: 140, price: {application: 10, platform: 25}}
  - {name: SaoPaulo, rent: 240, price: {application: 10, platform: 25}}
  - {name: BuenosAires, rent: 120, price: {application: 10, platform: 25}}
  - {name: Mexico, rent: 200, price: {application: 10, platform: 25}}
  - {name: LosAngeles, rent: 200, price: {application: 10, platform: 25}}
  - {name: Chicago, rent: 120, price: {application: 10, platform: 25}}
  - {name: NewYork, rent: 220, price: {application: 10, platform: 25}}
  - {name: Toronto, rent: 140, price: {application: 10, platform: 25}}
clients:
  - {name: Amsterdam, demand: {application: 0.75, platform: 0.15}, edits: 0.075}
  - {name: London, demand: {application: 7.6, platform: 1.52}, edits: 0.76}
  - {name: Frankfurt, demand: {application: 0.65, platform: 0.13}, edits: 0.065}
  - {name: Paris, demand: {application: 2.15, platform: 0.43}, edits: 0.215}
  - {name: Madrid, demand: {application: 3.3, platform: 0.66}, edits: 0.33}
  - {name: Warsaw, demand: {application: 1.75, platform: 0.35}, edits: 0.175}
  - {name: Istanbul, demand: {application: 14.85, platform: 2.97}, edits: 1.485}
  - {name: Moscow, demand: {application: 10.4, platform: 2.08}, edits: 1.04}
  - {name: Dubai, demand: {application: 3, platform: 0.6}, edits: 0.3}
  - {name: Pune, demand: {application: 2.95, platform: 0.59}, edits: 0.295}
  - {name: Singapore, demand: {application: 3.55, platform: 0.71}, edits: 0.355}
  - {name: HongKong, demand: {application: 7.05, platform: 1.41}, edits: 0.705}
  - {name: Tokyo, demand: {application: 8.35, platform: 1.67}, edits: 0.835}
  - {name: Sydney, demand: {application: 4.65, platform: 0.93}, edits: 0.465}
  - {name: Johannesburg, demand: {application: 2.05, platform: 0.41}, edits: 0.205}
  - {name: Lagos, demand: {application: 9, platform: 1.8}, edits: 0.9}
  - {name: Nairobi, demand: {application: 2.8, platform: 0.56}, edits: 0.28}
  - {name: SaoPaulo, demand: {application: 10.05, platform: 2.01}, edits: 1.005}
  - {name: BuenosAires, demand: {application: 13.1, platform: 2.62}, edits: 1.31}
  - {name: Mexico, demand: {application: 12.3, platform: 2.46}, edits: 1.23}
  - {name: LosAngeles, demand: {application: 4, platform: 0.8}, edits: 0.4}
  - {name: Chicago, demand: {application: 2.75, platform: 0.55}, edits: 0.275}
  - {name: NewYork, demand: {application: 8.2, platform: 1.64}, edits: 0.82}
  - {name: Toronto, demand: {application: 2.6, platform: 0.52}, edits: 0.26}
