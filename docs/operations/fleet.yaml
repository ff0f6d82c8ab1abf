# Example placement spec. docs/operations/placement.md applies it to the cluster started by:
#   tradepost dev --cities Madrid --clients Madrid,Tokyo,HongKong,NewYork,SaoPaulo
currency: EUR
worth: 0.6
masters: 3
roles:
  - {name: application, wanted: 60, within: 350}
  - {name: platform, within: 400, at_least: 2}
sites:
  - {name: Amsterdam, rent: 160, must: [application, platform]}
  - {name: London, rent: 160, must: [application, platform]}
  - {name: Paris, rent: 220}
  - {name: Madrid, rent: 220}
  - {name: NewYork, rent: 220, master: allowed}
  - {name: SaoPaulo, rent: 240}
  - {name: Tokyo, rent: 160}
  - {name: HongKong, rent: 200}
clients:
  - {name: Madrid, demand: {application: 3, platform: 1}, edits: 0.3}
  - {name: Tokyo, demand: {application: 9, platform: 2}, edits: 0.9}
  - {name: HongKong, demand: {application: 2, platform: 1}, edits: 0.2}
  - {name: NewYork, demand: {application: 8, platform: 2}, edits: 0.8}
  - {name: SaoPaulo, demand: {application: 1, platform: 0.2}, edits: 0.1}
